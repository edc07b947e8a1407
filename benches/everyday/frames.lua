local publish <const> = ">I4Bs1s2"
local topics = { "alerts", "metrics/cpu", "metrics/disk" }
local buffer = ""

local function receive(segment)
    local total, at = 0, 1
    buffer = buffer .. segment
    while at < #buffer do
        local length, start = string.unpack(">I2", buffer, at)
        if start + length - 1 > #buffer then break end
        local id, priority, topic, payload = publish:unpack(buffer, start)
        total = total + (topic == "alerts" and id or priority * #payload)
        at = start + length
    end
    buffer = buffer:sub(at)
    return total
end

return function(size, x)
    local frames = {}
    for id = 0, size - 1 do
        x = x * 48271 % 2147483647
        frames[id + 1] = string.pack(">s2", publish:pack(id, x % 4, topics[x % 3 + 1], ("data"):rep(x % 17)))
    end
    local stream, total = table.concat(frames), 0
    for at = 1, #stream, 1460 do total = total + receive(stream:sub(at, at + 1459)) end
    return total
end
