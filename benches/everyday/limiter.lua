local window_ms <const> = 1000
local allowance <const> = 8
local recent, clock = {}, 0

local function admit(client)
    local times = recent[client]
    if not times then
        times = {}
        recent[client] = times
    end
    while times[1] and times[1] <= clock - window_ms do table.remove(times, 1) end
    if #times >= allowance then return false end
    times[#times + 1] = clock
    return true
end

return function(size, x)
    local admitted = 0
    for _ = 1, size do
        x = x * 48271 % 2147483647
        clock = clock + x % 3
        local client = x % 5 == 0 and x % 997 or x % 61
        if admit(100000 + client) then admitted = admitted + 1 end
    end
    for client, times in pairs(recent) do
        if times[#times] <= clock - window_ms then recent[client] = nil end
    end
    return admitted
end
