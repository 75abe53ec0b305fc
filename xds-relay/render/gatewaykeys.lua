-- Maps keys to shards, and finds the requests that need no key, as unitization/route does. The tables of gatewaykeys.go precede this text.

local hex = "[0-9a-f]"
local forms = {
  UUID = "^" .. hex:rep(8) .. ("%-" .. hex:rep(4)):rep(3) .. "%-" .. hex:rep(12) .. "$",
  Hex = "^" .. hex:rep(16) .. "+$",
  Lowercase = "^[0-9a-z_.@:|+=%-]+$",
  Uppercase = "^[0-9A-Z_.@:|+=%-]+$",
  CaseSensitive = "^[0-9a-zA-Z_.@:|+=%-]+$",
}

local function well_formed(key, unitization)
  return unitization.overrides[key] or key:find(unitization.form and forms[unitization.form] or "^%d+$")
end

-- Reports whether a segment of a path can't be a key in any spelling, as in /users/me.
local function is_word(segment, unitization)
  local form = unitization.form
  if not segment:find("^[%a_-]*$") or unitization.overrides[segment] then return false end
  if form == "UUID" or form == "Hex" then return #segment <= 8 or segment:find("[^%x-]") end
  return not form
end

-- crc_of_byte is the table of CRC-32 with the reversed polynomial of IEEE 802.3. LuaJIT's bit operations return signed numbers.
local crc_of_byte = {}
for byte = 0, 255 do
  local crc = byte
  for _ = 1, 8 do crc = bit.bxor(bit.rshift(crc, 1), crc % 2 * 0xEDB88320) end
  crc_of_byte[byte] = crc
end

local function crc32(text)
  local crc = -1
  for i = 1, #text do crc = bit.bxor(bit.rshift(crc, 8), crc_of_byte[bit.band(bit.bxor(crc, text:byte(i)), 255)]) end
  return bit.bnot(crc) % 2 ^ 32
end

local function shard_of(key, unitization)
  if unitization.overrides[key] then return unitization.overrides[key] end
  if unitization.form then return crc32(key) % unitization.shards end
  -- The last digits of a number are its remainder by a power of ten, so this is both LastDigits and Modulo.
  local shard = 0
  for i = 1, #key - unitization.skip do
    shard = (shard * 10 + key:byte(i) - 48) % unitization.shards
  end
  return shard
end

local function count_present(headers, names)
  local count = 0
  for _, name in ipairs(names) do
    if headers:get(name) then count = count + 1 end
  end
  return count
end

-- Reports whether a framework might replace the method or the path of a request: route.OverridingTarget and route.OverrideHeaders.
local function may_be_overridden(headers, target)
  for escape in target:gmatch("[?&;][%w_.]*%%(%x%x?)") do
    if escape:find("^6") or escape == "74" or escape:lower() == "2e" or escape:lower() == "5f" then return true end
  end
  return target:find("[^!-~]") or target:find("[?&;][_.]method=") or count_present(headers, override_headers) > 0
end

-- Reports whether every server divides a path into the same segments: route.PlainTarget. Envoy has removed the segments . and .. already.
local function is_plain(path)
  for escape in path:lower():gmatch("%%(%x?%x?)") do
    if #escape < 2 or escape:find("^[01]") or escape:find("2[5ef]") or escape == "3b" or escape == "5c" then return false end
  end
  return not path:find("[^!$%%&-:=@-Z_a-z~]")
end

-- Reports whether a request is a preflight or a declared read. The service may have no guard, so this is as strict as a guard.
local function needs_no_key(headers, service)
  local method, target, upgrade = headers:get(":method"), headers:get(":path"), headers:get("upgrade")
  if may_be_overridden(headers, target) then return false end
  if method == "OPTIONS" and (headers:get("content-length") or "0") == "0" and
    count_present(headers, preflight_has) == #preflight_has and count_present(headers, preflight_lacks) == 0 then
    return true
  end
  local path = target:match("^[^?]*")
  if not is_plain(path) or upgrade and (method ~= "GET" or upgrade:lower() ~= "websocket") then return false end
  local kind = upgrade and "websocket" or method == "HEAD" and "GET" or method:upper() == method and method
  local rpc = kind == "GET" or kind == "POST" and (headers:get("content-type") or ""):sub(1, 16) == "application/grpc"
  for read_kind, pattern in (reads[service] or ""):gmatch("(%S+) (%S+)") do
    if (read_kind == kind or read_kind == "rpc" and rpc) and path:find(pattern) then return true end
  end
  return false
end

