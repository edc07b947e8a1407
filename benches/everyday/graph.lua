local follows = {}

local function distances_from(origin)
    local distances, queue, head = { [origin] = 0 }, { origin }, 1
    while queue[head] do
        local user = queue[head]
        head = head + 1
        local distance = distances[user] + 1
        for _, other in ipairs(follows[user]) do
            if not distances[other] then
                distances[other] = distance
                queue[#queue + 1] = other
            end
        end
    end
    return distances
end

return function(size, x)
    for user = #follows + 1, size do
        follows[user] = {}
        for i = 1, 4 do
            x = x * 48271 % 2147483647
            follows[user][i] = x % size + 1
        end
    end
    follows[x % size + 1][1] = x // 7 % size + 1
    local total = 0
    for _, distance in pairs(distances_from(x % size + 1)) do total = total + distance end
    return total
end
