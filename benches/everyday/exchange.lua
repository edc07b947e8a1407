-- Each side has its best level last. A level is a queue of orders.
local bids, asks = {}, {}

local function level_at(side, price)
    local low, high = 1, #side + 1
    while low < high do
        local middle = (low + high) // 2
        if side[middle].price > price then low = middle + 1 else high = middle end
    end
    if not side[low] or side[low].price ~= price then table.insert(side, low, { price = price, first = 1, last = 0 }) end
    return side[low]
end

local function place(own, opposite, limit, order)
    local left, turnover = order.quantity, 0
    while left > 0 do
        local level = opposite[#opposite]
        if not level or level.price > limit then break end
        local oldest = level[level.first]
        local traded = math.min(left, oldest.quantity)
        left = left - traded
        turnover = turnover + traded * math.abs(level.price)
        oldest.quantity = oldest.quantity - traded
        if oldest.quantity == 0 then
            level[level.first] = nil
            level.first = level.first + 1
        end
        if level.first > level.last then opposite[#opposite] = nil end
    end
    if left > 0 then
        local level = level_at(own, -limit)
        order.quantity = left
        level.last = level.last + 1
        level[level.last] = order
    end
    return turnover
end

return function(size, x)
    local turnover = 0
    for _ = 1, size do
        x = x * 48271 % 2147483647
        local order, price = { trader = x % 101, quantity = x % 47 + 1 }, 980 + x % 41
        turnover = turnover + (x % 2 == 0 and place(bids, asks, price, order) or place(asks, bids, -price, order))
    end
    return turnover
end
