-- Uses each feature of `pasc lsp` on the ZooKeeper sources, by pressing the keys that docs/learning/editors.md sets up.
-- It searches the sources for suitable places, and saves nothing. `.ci/editors` runs this.

local PATIENCE_MS = 60000
local BROKEN = { "", "proc unfinished(a: int, {", "    let b = (a +" }

local api = vim.api
local files = vim.fn.glob(vim.fn.getcwd() .. "/servers/zookeeper/**/*.pasc", false, true)
local checks

-- Lets Neovim run until `condition` returns a value.
local function wait(what, condition)
  for _ = 1, PATIENCE_MS / 20 do
    vim.defer_fn(checks, 20)
    coroutine.yield()
    local found = condition()
    if found then return found end
  end
  error("timed out waiting for " .. what, 2)
end

local function press(keys)
  vim.g.pressed = false
  api.nvim_input(keys .. "<Cmd>let g:pressed = v:true<CR>")
  wait("the keys " .. keys, function() return vim.g.pressed end)
end

local function lines() return api.nvim_buf_get_lines(0, 0, -1, true) end

local function errors(buffer) return vim.diagnostic.get(buffer, { severity = vim.diagnostic.severity.ERROR }) end

-- The first place that matches a pattern and passes `accept`. The pattern's first capture is its column.
local function find(pattern, accept)
  for _, file in ipairs(files) do
    local all = vim.fn.readfile(file)
    for row, line in ipairs(all) do
      local column, first, second = line:gsub("//.*", ""):match(pattern)
      local place = { file = file, row = row, column = column, above = all[row - 1] or "", first, second }
      if column and (not accept or accept(place)) then return place end
    end
  end
end

local function go_to(place)
  vim.cmd("hide buffer " .. vim.fn.bufadd(place.file))
  api.nvim_win_set_cursor(0, { place.row, place.column - 1 })
  wait("the server", function()
    local _, client = next((vim.lsp.get_clients or vim.lsp.get_active_clients)())
    return client and client.initialized and vim.lsp.buf_is_attached(0, client.id)
  end)
end

local function hover(place, expected)
  go_to(place)
  press("K")
  local window = wait("a hover", function()
    return vim.tbl_filter(function(it) return api.nvim_win_get_config(it).relative ~= "" end, api.nvim_list_wins())[1]
  end)
  local text = table.concat(api.nvim_buf_get_lines(api.nvim_win_get_buf(window), 0, -1, true), "\n")
  api.nvim_win_close(window, true)
  assert(text:find(expected, 1, true), ("expected %q in the hover %q"):format(expected, text))
end

local function definition(place, expected)
  go_to(place)
  press("gd")
  wait("a jump to " .. expected, function()
    return api.nvim_get_current_line():find(expected) and vim.fn.expand("<cword>") == place[1]
  end)
end

-- Types a new line below `place`, and completes at its end.
local function completion(place, typed, expected)
  go_to(place)
  local before = lines()
  press("o" .. typed)
  api.nvim_input("<C-x><C-o>")
  wait("the completion " .. expected, function()
    return vim.tbl_contains(vim.tbl_map(function(item) return item.word end, vim.fn.complete_info().items), expected)
  end)
  press("<Esc>")
  api.nvim_buf_set_lines(0, 0, -1, true, before)
end

local function formatting(place)
  go_to(place)
  local before = lines()
  api.nvim_set_current_line("  " .. api.nvim_get_current_line():gsub(" {$", "{"))
  press("<Bslash>f")
  wait("formatting", function() return vim.deep_equal(lines(), before) end)
end

-- Presses keys that fill the quickfix or location list, and returns the entries.
local function listed(place, keys)
  go_to(place)
  local window = api.nvim_get_current_win()
  vim.fn.setqflist({})
  vim.fn.setloclist(window, {})
  press(keys)
  local entries = wait("a list after " .. keys, function()
    local all = vim.list_extend(vim.fn.getqflist(), vim.fn.getloclist(window))
    return all[1] and all
  end)
  api.nvim_set_current_win(window)
  vim.cmd("cclose | lclose")
  return entries
end

local function expect_listed(place, keys, expected)
  local found = vim.tbl_filter(function(entry)
    return api.nvim_buf_get_name(entry.bufnr) == expected.file and entry.lnum == expected.row and entry.col == expected.column
  end, listed(place, keys))
  assert(found[1], ("expected %s:%d after %s"):format(expected.file, expected.row, keys))
end

-- Renames the name at `place`, and waits until `other` has the new name.
local function rename(place, new, other)
  go_to(place)
  local input, is_asked = vim.ui.input, false
  vim.ui.input = function(options, answer)
    is_asked = options.default == vim.fn.expand("<cword>")
    answer(new)
  end
  press("<Bslash>r")
  wait("the name " .. new, function()
    local line = api.nvim_buf_get_lines(vim.fn.bufnr(other.file), other.row - 1, other.row, true)[1]
    return is_asked and line:find("%f[%w_]" .. new .. "%f[^%w_]")
  end)
  vim.ui.input = input
end

-- Renaming there and back gives the files on disk again.
local function rename_and_back(place, name, other)
  rename(place, name .. "_renamed", other)
  rename(place, name, other)
  for _, buffer in ipairs(api.nvim_list_bufs()) do
    local file = api.nvim_buf_get_name(buffer)
    if api.nvim_buf_is_loaded(buffer) and vim.tbl_contains(files, file) then
      assert(vim.deep_equal(api.nvim_buf_get_lines(buffer, 0, -1, true), vim.fn.readfile(file)), file)
    end
  end
end

local function declaration_of(module, name)
  return find("^fn ()" .. name .. "%(", function(it)
    return vim.endswith(it.file, "/" .. module .. ".pasc") and it.above:find("^/// ")
  end)
end

local function first_field(message)
  return find("^message ()" .. message .. " +{ ([%l_]+): (%l+)[ ,]")
end

local function run()
  local call = find("[ (]()([%l_]+)%.([%l_]+)%(", function(it) return declaration_of(it[1], it[2]) end)
  local module, name = call[1], call[2]
  local declared = declaration_of(module, name)
  call = { file = call.file, row = call.row, column = call.column + #module + 1, name }
  local handler = find("^on ()(%u%w+)%(m%).* {$", function(it) return first_field(it[1]) end)
  local field = first_field(handler[1])
  local timer = find("^ +set ()([%l_]+) in ")
  local method = find("%.()(is_empty)%(%)")
  local library = find("^use ()(std)%.")
  local variant = find("== %u%w+%.()(%u%w+)")
  local places = { call, declared, handler, timer, method, library, variant }

  for _, is_broken in ipairs({ false, true }) do
    for _, place in ipairs(places) do
      go_to(place)
      if is_broken and lines()[#lines()] ~= BROKEN[#BROKEN] then
        api.nvim_buf_set_lines(0, -1, -1, true, BROKEN)
        wait("the syntax error", function() return errors(0)[1] end)
        assert(errors(0)[1].lnum >= #lines() - #BROKEN, vim.inspect(errors(0)))
      end
    end
    hover(call, "fn " .. name .. "(")
    hover(call, declared.above:match("%w+ %w+"))
    hover(handler, "message " .. handler[1])
    hover(method, ".is_empty() -> bool")
    definition(call, "^fn " .. name)
    assert(api.nvim_buf_get_name(0) == declared.file)
    definition(handler, "^message ")
    definition(timer, "timer " .. timer[1])
    definition(variant, "^[^=]*$")
    go_to(library)
    press("gd")
    wait("the standard library", function() return api.nvim_buf_get_name(0):find("/pasc/std/") end)
    completion(handler, "let probe = m.", field[1])
    completion(handler, "if m." .. field[1] .. " == sen", "sender")
    completion(call, module .. ".", name)
    formatting(handler)
    expect_listed(declared, "gr", call)
    expect_listed(declared, "gO", declared)
    expect_listed(handler, "<Bslash>s" .. name .. "<CR>", declared)
    if not is_broken then rename_and_back(declared, name, call) end

    -- A change in one unsaved file is an error in another, until it is undone. Syntax errors hide that error until they are fixed.
    go_to(declared)
    local line, caller = api.nvim_get_current_line(), vim.fn.bufnr(call.file)
    local function is_reported()
      return #vim.tbl_filter(function(it) return it.lnum == call.row - 1 end, errors(caller)) > 0
    end
    api.nvim_set_current_line((line:gsub("%(", "(extra: int, ", 1)))
    for _, place in ipairs(places) do
      go_to(place)
      if lines()[#lines()] == BROKEN[#BROKEN] then api.nvim_buf_set_lines(0, -1 - #BROKEN, -1, true, {}) end
    end
    go_to(declared)
    wait("the error in the calling file", is_reported)
    api.nvim_set_current_line(line)
    wait("the error to go away", function() return #errors(nil) == 0 end)
    io.stderr:write(is_broken and "with syntax errors: ok\n" or "without errors: ok\n")
  end
end

checks = coroutine.wrap(function()
  local ok, problem = xpcall(run, debug.traceback)
  if not ok then io.stderr:write(problem .. "\n") end
  vim.cmd(ok and "qall!" or "cquit!")
end)
vim.o.completeopt = "menuone,noselect"
vim.o.showmode = false
vim.opt.shortmess:append("c")
vim.schedule(checks)
