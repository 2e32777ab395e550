-- Holds or books a new order, or books one that is held, and returns the answer as JSON. Redis undoes nothing, so
-- every check comes before the first change.
local answerKey, event, orders, customers = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
local customer, id, category, secret = ARGV[1], ARGV[2], ARGV[3], ARGV[6]
local seats, holdSeconds = tonumber(ARGV[4]), tonumber(ARGV[5])
local keyLifetime = 86400

local function take()
    local stock = redis.call('HMGET', event,
        'seatsPerCustomer', 'capacity/', 'taken/', 'capacity/' .. category, 'taken/' .. category)
    if not stock[1] then
        return 'event_not_found'
    elseif not stock[4] or category == '' then
        return 'unknown_category'
    elseif (redis.call('HGET', customers, customer) or 0) + seats > tonumber(stock[1]) then
        return 'too_many_seats'
    elseif stock[3] + seats > tonumber(stock[2]) or stock[5] + seats > tonumber(stock[4]) then
        return 'event_full'
    end

    redis.call('HINCRBY', customers, customer, seats)
    redis.call('HINCRBY', event, 'taken/', seats)
    redis.call('HINCRBY', event, 'taken/' .. category, seats)
end

local function put()
    local name, now = customer .. '/' .. id, tonumber(redis.call('TIME')[1])
    local order = redis.call('HGET', orders, name)
    if order then
        order = cjson.decode(order)
        if holdSeconds > 0 or (order.heldUntil or 0) <= now then
            return {code = 'order_exists'}
        end
    else
        local refusal = take()
        if refusal then
            return {code = refusal}
        end
        order = {customer = customer, id = id, category = category, seats = seats}
    end

    local outcome, item = 'held', {seats = order.seats, category = order.category}
    if holdSeconds > 0 then
        order.heldUntil = now + holdSeconds
    else
        -- The code of a ticket is its number and the secret of its order.
        outcome, item.tickets, order.heldUntil, order.secret = 'booked', {}, nil, secret
        order.firstTicket = redis.call('HINCRBY', event, 'tickets', order.seats) - order.seats + 1
        for ticket = order.firstTicket, order.firstTicket + order.seats - 1 do
            table.insert(item.tickets, {ticket = ticket, code = ticket .. '-' .. secret})
        end
    end
    redis.call('HSET', orders, name, cjson.encode(order))
    return {outcome = outcome, items = {item}}
end

-- GETEX is a write, so the WAIT after a repeated order waits for the replicas, too.
local request = redis.sha1hex(table.concat({event, customer, id, category, seats, holdSeconds}, ' '))
local stored = redis.call('GETEX', answerKey, 'EX', keyLifetime)
if stored and stored:sub(1, #request) == request then
    return stored:sub(#request + 1)
elseif stored then
    return '{"code":"idempotency_key_reused"}'
end

local answer = cjson.encode(put())
redis.call('SET', answerKey, request .. answer, 'EX', keyLifetime)
return answer
