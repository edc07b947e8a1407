-- Builds the globals that scripts see, from Lua's own and the libraries in Rust, and returns them.

local globals = _G
for name, functions in pairs(...) do
    globals[name] = globals[name] or {}
    for key, value in pairs(functions) do globals[name][key] = value end
end

-- `newproxy` would let a script run code inside the garbage collector.
dofile, loadfile, print, newproxy = nil

local concat, error, loadstring, raw_pcall, raw_setmetatable, rawget, tostring, type =
    table.concat, error, loadstring, pcall, setmetatable, rawget, tostring, type

-- Lua's own `load` calls the reader from within its parser, which a garbage collection can then corrupt.
function load(reader, name)
    local pieces = {}
    for piece in reader do
        if piece == "" then break end
        pieces[#pieces + 1] = piece
    end
    return loadstring(concat(pieces), name or "=(load)")
end

-- `redis.call` raises a table, but scripts expect a message from `pcall`.
local function with_message(is_done, ...)
    local problem = ...
    if not is_done and type(problem) == "table" and type(rawget(problem, "err")) == "string" then
        return false, problem.err
    end
    return is_done, ...
end

function pcall(...) return with_message(raw_pcall(...)) end

redis.LOG_DEBUG, redis.LOG_VERBOSE, redis.LOG_NOTICE, redis.LOG_WARNING = 0, 1, 2, 3
redis.REPL_NONE, redis.REPL_AOF, redis.REPL_SLAVE, redis.REPL_REPLICA, redis.REPL_ALL = 0, 1, 2, 2, 3
redis.REDIS_VERSION, redis.REDIS_VERSION_NUM = "7.0.0", 0x070000

-- All effects are replicated, and there is no debugger. A script's text stays out of the log.
function redis.replicate_commands() return true end
function redis.breakpoint() return false end
local function ignore() end
redis.set_repl, redis.debug, redis.log, cjson.encode_keep_buffer = ignore, ignore, ignore, ignore

-- As in Redis, a script that changes a global or a library has a bug. Isolation does not depend on these checks.
local guarded = {}

local function refuse() error("Attempt to modify a readonly table", 2) end

local function guard(contents)
    local shown = raw_setmetatable({}, { __newindex = refuse })
    local proxy = raw_setmetatable({}, { __index = contents, __newindex = refuse, __metatable = shown })
    guarded[proxy] = true
    return proxy
end

function setmetatable(table, ...)
    if guarded[table] then error("Attempt to modify a readonly table", 2) end
    return raw_setmetatable(table, ...)
end

redis, cjson, cmsgpack, bit, struct, _G = guard(redis), guard(cjson), guard(cmsgpack), guard(bit), guard(struct), guard(globals)
setfenv(0, _G)

return raw_setmetatable(globals, {
    __index = function(_, name) error("Script attempted to access nonexistent global variable '" .. tostring(name) .. "'", 2) end,
})
