local markup_percent <const> = 135
local stock, profit = {}, 0

local function divide(a, b) return (2 * a + b) // (2 * b) end

local function buy(item, count, price)
    item.count = item.count + count
    item.value = item.value + price * count
end

local function sell(item, count)
    local cost = divide(item.value * count, item.count)
    item.count, item.value = item.count - count, item.value - cost
    profit = profit + divide(cost * markup_percent, 100) - cost
end

return function(size, x)
    for _ = 1, size do
        x = x * 48271 % 2147483647
        local sku, count = "sku-" .. x % 499, x % 9 + 1
        local item = stock[sku]
        if not item then
            item = { count = 0, value = 0 }
            stock[sku] = item
        end
        if item.count < count then buy(item, 2 * count, x % 5000 + 99) else sell(item, count) end
    end
    local total = profit
    for _, item in pairs(stock) do total = total + item.value end
    return total
end
