local stems = { "The", "and", "Read", "work", "play", "Build", "count", "of", "test", "stream", "Print", "load", "call" }
local endings = { "", "", "s", "ed", "ing", "er", "able" }
local stop_words = { the = true, ["and"] = true, of = true }

return function(size, x)
    local parts = {}
    for i = 1, size do
        x = x * 48271 % 2147483647
        parts[i] = stems[x % 13 + 1] .. endings[x % 7 + 1] .. (x % 12 == 0 and "\n" or " ")
    end
    local counts, ranked = {}, {}
    for word in table.concat(parts):lower():gmatch("%S+") do
        if not stop_words[word] then counts[word] = (counts[word] or 0) + 1 end
    end
    for word in pairs(counts) do ranked[#ranked + 1] = word end
    table.sort(ranked, function(a, b)
        if counts[a] ~= counts[b] then return counts[a] > counts[b] end
        return a < b
    end)
    local total = 0
    for i = 1, math.min(10, #ranked) do total = total + #ranked[i] * counts[ranked[i]] end
    return total
end
