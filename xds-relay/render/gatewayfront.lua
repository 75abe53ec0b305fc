-- Names the service of a request, and computes its shard as unitization/route does. The tables `unitizations` and `lanes_from`,
-- gatewaykeys.lua and gatewaymark.lua precede this text.
-- Requests come from anywhere, so each pattern here takes linear time.

local longest_key = 256

local function unescape(text)
  return (text:gsub("%+", " "):gsub("%%(%x%x)", function(hex) return string.char(tonumber(hex, 16)) end))
end

-- Each reader returns the key in one source or nil, and then what is wrong, if anything. A source that occurs twice is wrong, because the
-- service might read the other one.
local readers = {}
local twice = "occurs more than once"

function readers.header(_, headers, source)
  if headers:getNumValues(source.name) > 1 then return nil, twice end
  return headers:get(source.name)
end

function readers.cookie(_, headers, source)
  local key
  for i = 0, headers:getNumValues("cookie") - 1 do
    for cookie in headers:getAtIndex("cookie", i):gmatch("[^;]+") do
      local name, value = cookie:match("^%s*([^=%s]+)%s*=%s*(.*)")
      if name == source.name then
        if key then return nil, twice end
        key = value:match('^"(.*)"$') or value
      end
    end
  end
  return key
end

function readers.query(_, headers, source)
  local key
  for parameter in (headers:get(":path"):match("%?(.*)") or ""):gmatch("[^&;]+") do
    local name, value = parameter:match("^([^=]*)=?(.*)")
    if unescape(name) == source.name then
      if key then return nil, twice end
      key = unescape(value)
    end
  end
  return key
end

local function key_in_path(path, source, unitization)
  -- Servlet containers drop a semicolon and the rest of its segment, and some servers ignore case.
  if path:find(";", 1, true) then return nil, "can't be read from a path with a semicolon" end
  local segments = path:gmatch("[^/]+")
  for _, wanted in ipairs(source.before) do
    local segment = segments()
    if not segment or wanted ~= "*" and unescape(segment):lower() ~= wanted then return nil end
  end
  local key = unescape((segments() or ""):gsub("%+", "%%2B"))
  if is_word(key, unitization) then return nil end
  return key
end

function readers.path(_, headers, source, unitization)
  local path = headers:get(":path"):match("^[^?]*")
  local key, wrong = key_in_path(path, source, unitization)
  local decoded, escaped = path:gsub("%%2[fF]", "/") -- as some servers read it
  if escaped > 0 and key_in_path(decoded, source, unitization) ~= key then return nil, "has another key if %2F counts as a slash" end
  return key, wrong
end

function readers.claim(handle, headers, source)
  local _, tokens = (headers:get("authorization") or ""):lower():gsub("bearer%s", "") -- Envoy has joined repeated headers
  if tokens == 0 then return nil end
  if tokens > 1 then return nil, twice end
  local verified = handle:streamInfo():dynamicMetadata():get("envoy.filters.http.jwt_authn")
  if not (verified and verified.claims) then
    return nil, "is in a token that was not verified: the scheme must be written Bearer, and the gateway needs --jwks"
  end
  local key = verified.claims[source.name]
  if key ~= nil and type(key) ~= "string" then return nil, "must be a string" end -- numbers above 2^53 are rounded
  return key
end

local function key_of(handle, headers, unitization)
  local key, from
  for _, source in ipairs(unitization.sources) do
    local found, wrong = readers[source.kind](handle, headers, source, unitization)
    if wrong then return nil, source.title .. " " .. wrong end
    if found and found ~= "" then
      if key and found ~= key then return nil, from.title .. " and " .. source.title .. " have different keys" end
      key, from = found, from or source
    end
  end
  if not key then return nil, unitization.missing end
  if #key > longest_key then return nil, from.title .. " has more than " .. longest_key .. " bytes" end
  if not well_formed(key, unitization) then return nil, from.title .. " must be " .. (unitization.spelling or "a decimal id") end
  return key
end

-- Returns the binary digits of the numbers in a text.
local function binary(text, base, width)
  local digits = {}
  for number in text:gmatch("%x+") do
    for i = width - 1, 0, -1 do digits[#digits + 1] = math.floor(tonumber(number, base) / 2 ^ i) % 2 end
  end
  return table.concat(digits)
end

-- Returns an address with a port, such as 192.0.2.1:80 or [2001:db8::1]:80, in the form of the ranges in lanes_from.
local function bits_of(address)
  local four = address:match("%d+%.%d+%.%d+%.%d+")
  if four then return "4:" .. binary(four, 10, 8) end
  local six = address:match("^%[([%x:]*)") or ""
  local head, tail = six:match("^(.*)::(.*)$")
  head, tail = binary(head or six, 16, 16), binary(tail or "", 16, 16)
  return "6:" .. head .. ("0"):rep(128 - #head - #tail) .. tail
end

local function choose_lane(handle, headers, service)
  local lane = headers:get("pentad-wanted-lane")
  if not lane then return end
  headers:remove("pentad-wanted-lane")
  local caller = bits_of(handle:streamInfo():downstreamRemoteAddress())
  for _, range in ipairs(lanes_from[service] or {}) do
    if caller:sub(1, #range) == range then return headers:replace("x-pentad-lane", lane) end
  end
end

function envoy_on_request(handle)
  local headers = handle:headers()
  if ((headers:get(":path") or "") .. "?"):find("^/%.pentad/ready/?%?") then return handle:respond({[":status"] = "200"}, "ready\n") end
  local service, name = handle:streamInfo():routeName():match("^(%S+) ?(.*)")
  if not service then return end
  local unitization = unitizations[name]
  local key, wrong
  if unitization then key, wrong = key_of(handle, headers, unitization) end
  local reason, message = check_mark(headers, service, key, unitization)
  if reason then return forbid(handle, headers, service, reason, message) end
  if unitization then
    if key then
      headers:replace("x-pentad-shard", tostring(shard_of(key, unitization)))
      -- Guards read the key only from its header. An override may have bytes that don't fit there.
      if not key:find("[^!-~]") then headers:replace(unitization.sources[1].name, key) end
    elseif wrong == unitization.missing and needs_no_key(headers, service) then
      headers:replace("x-pentad-keyless", "read")
    elseif (headers:get("content-type") or ""):sub(1, 16) ~= "application/grpc" then
      -- A gRPC call goes on without a shard, and the service's last route refuses it with a status of gRPC.
      handle:streamInfo():dynamicMetadata():set("pentad.dev", "service", service) -- for metrics and logs
      return handle:respond({[":status"] = "400", ["content-type"] = "application/json", ["x-pentad-reason"] = "BAD_SHARD"},
        '{"error":{"message":"pentad: ' .. wrong .. '","reason":"BAD_SHARD","status":"FAILED_PRECONDITION"}}\n')
    end
  end
  choose_lane(handle, headers, service)
  headers:replace("x-pentad-service", service) -- Envoy then chooses the route again
end
