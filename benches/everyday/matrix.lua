local function solve(rows)
    local n = #rows
    for pivot = 1, n do
        local above = rows[pivot]
        for i = pivot + 1, n do
            local row = rows[i]
            local factor = row[pivot] / above[pivot]
            for j = pivot, n + 1 do row[j] = row[j] - factor * above[j] end
        end
    end
    local solution = {}
    for i = n, 1, -1 do
        local row, known = rows[i], 0.0
        for j = i + 1, n do known = known + row[j] * solution[j] end
        solution[i] = (row[n + 1] - known) / row[i]
    end
    return solution
end

return function(size, x)
    local rows = {}
    for i = 1, size do
        local row = {}
        for j = 1, size + 1 do
            x = x * 48271 % 2147483647
            row[j] = x % 1000 / 1000
        end
        row[i] = row[i] + size
        rows[i] = row
    end
    local squares = 0.0
    for _, value in ipairs(solve(rows)) do squares = squares + value * value end
    return math.floor(math.sqrt(squares) * 1e9)
end
