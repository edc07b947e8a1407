local methods = { "GET", "GET", "POST", "DELETE" }
local statuses = { 200, 200, 304, 404, 503 }

local function parse(line)
    local method, path, status, length = line:match("^%S+ (%S+) ([^ ?]+)%S* (%d+) (%d+)$")
    return method and { method = method, path = path, status = tonumber(status), length = tonumber(length) }
end

return function(size, x)
    local lines = {}
    for i = 1, size do
        x = x * 48271 % 2147483647
        lines[i] = ("10.0.0.%d %s /items/%d?page=%d %d %d\n"):format(x % 251, methods[x % 4 + 1], x % 37, x % 9, statuses[x % 5 + 1], x % 9973)
    end
    local traffic, errors = {}, 0
    for line in table.concat(lines):gmatch("[^\n]+") do
        local request = parse(line)
        if request and request.status >= 500 then
            errors = errors + 1
        elseif request and request.method == "GET" then
            traffic[request.path] = (traffic[request.path] or 0) + request.length
        end
    end
    local most = 0
    for _, length in pairs(traffic) do most = math.max(most, length) end
    return most * 1000 + errors
end
