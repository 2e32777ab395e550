-- Orders as DEMS takes them. put_order is the only writer, and it checks what foreign keys would: those would make
-- every order of an event share a lock on its row.

CREATE TABLE settings (monthly_limit integer NOT NULL);
INSERT INTO settings VALUES (3);

CREATE TABLE events (
    id                 integer GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    name               text NOT NULL UNIQUE,
    city               text NOT NULL,
    month              date NOT NULL,
    on_sale            tstzrange NOT NULL DEFAULT '(,)',
    seats_per_customer integer NOT NULL
);

-- The counters are narrow rows of their own with room in their pages, so an update touches no index.
CREATE TABLE event_seats (
    event    integer PRIMARY KEY,
    capacity integer NOT NULL,
    booked   integer NOT NULL DEFAULT 0 CHECK (booked <= capacity)
) WITH (fillfactor = 50);

CREATE TABLE category_seats (
    event    integer,
    category text,
    capacity integer NOT NULL,
    booked   integer NOT NULL DEFAULT 0 CHECK (booked <= capacity),
    PRIMARY KEY (event, category)
) WITH (fillfactor = 50);

-- An event with numbered seats has a row for each, and needs no counters. So its orders do not wait for each other.
CREATE TABLE places (
    event    integer,
    name     text,
    category text NOT NULL,
    ticket   bigint, -- NULL: free
    PRIMARY KEY (event, name)
) WITH (fillfactor = 50);

CREATE TABLE orders (
    customer   text, -- begins with the home city
    id         text,
    held_until timestamptz, -- NULL: booked. A held order has its tickets, but does not show them
    PRIMARY KEY (customer, id)
);

-- The code of a ticket is its number and its secret, so the door needs no further index.
CREATE TABLE tickets (
    number   bigint GENERATED ALWAYS AS IDENTITY (CACHE 64) PRIMARY KEY,
    secret   uuid NOT NULL DEFAULT gen_random_uuid(),
    event    integer NOT NULL,
    customer text NOT NULL,
    order_id text NOT NULL,
    category text NOT NULL
);
CREATE INDEX ON tickets (customer, event); -- schedules and limits
CREATE INDEX ON tickets (event);           -- guest lists

CREATE TABLE answers (
    sender      text,
    key         text,
    fingerprint bigint NOT NULL, -- of the request
    answer      text NOT NULL,
    PRIMARY KEY (sender, key)
);

-- put_order books or holds a new order, all or nothing, or books a held one as it is. It returns the answer as JSON.
-- The three arrays are the items. An order of one item may pick its places.
-- It locks the customer first and the counters last, by event and category, so orders cannot deadlock.
CREATE FUNCTION put_order(
    sent_by text, sent_key text, buyer text, new_id text, event_names text[], categories text[], seat_counts integer[],
    hold_seconds integer DEFAULT 0, picks text[] DEFAULT NULL
) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
    reused    CONSTANT text := '{"code":"idempotency_key_reused"}';
    request   bigint := hashtextextended(ROW(buyer, new_id, event_names, categories, seat_counts, hold_seconds, picks)::text, 0);
    home      text := left(buyer, 3);
    event_ids integer[];
    items     json[];
    stored    record;
    item      record;
    need      record;
    had       integer;
    issued    json;
    reply     text;
BEGIN
    -- A customer's orders take turns. That keeps the limits exact, and makes a retry wait for the first attempt.
    PERFORM pg_advisory_xact_lock(hashtextextended(buyer, 0));

    SELECT fingerprint, answer INTO stored FROM answers WHERE sender = sent_by AND key = sent_key;
    IF FOUND THEN
        RETURN CASE stored.fingerprint WHEN request THEN stored.answer ELSE reused END;
    END IF;

    BEGIN
        INSERT INTO orders VALUES (buyer, new_id, now() + nullif(hold_seconds, 0) * interval '1 second')
        ON CONFLICT DO NOTHING;
        IF NOT FOUND THEN
            -- The counters have the held seats already, so a confirmation waits for no other order.
            UPDATE orders SET held_until = NULL
            WHERE customer = buyer AND id = new_id AND held_until > now() AND hold_seconds = 0;
            IF NOT FOUND THEN
                RAISE 'order_exists';
            END IF;

            SELECT json_build_object('outcome', 'booked', 'orderID', new_id, 'customerID', buyer, 'items', json_agg(held))
            INTO reply FROM (
                SELECT count(*) AS seats, category,
                    json_agg(json_build_object('ticket', number, 'code', number || '-' || secret)) AS tickets
                FROM tickets WHERE customer = buyer AND order_id = new_id GROUP BY event, category
            ) held;
            INSERT INTO answers VALUES (sent_by, sent_key, request, reply);
            RETURN reply;
        END IF;

        FOR i IN 1 .. cardinality(event_names) LOOP
            SELECT * INTO item FROM events WHERE name = event_names[i];
            IF NOT FOUND THEN
                RAISE 'event_not_found';
            ELSIF NOT item.on_sale @> now() THEN
                RAISE 'sales_closed';
            END IF;

            SELECT count(*) INTO had FROM tickets WHERE customer = buyer AND event = item.id;
            IF had + seat_counts[i] > item.seats_per_customer THEN
                RAISE 'too_many_seats';
            END IF;

            IF had = 0 AND item.city <> home THEN
                IF (SELECT monthly_limit FROM settings) <= (
                    SELECT count(*) FROM (SELECT DISTINCT event FROM tickets WHERE customer = buyer) t
                    WHERE (SELECT city <> home AND month = item.month FROM events WHERE id = t.event)
                ) THEN
                    RAISE 'monthly_limit';
                END IF;
            END IF;

            IF picks IS NULL THEN
                WITH new AS (
                    INSERT INTO tickets (event, customer, order_id, category)
                    SELECT item.id, buyer, new_id, categories[i] FROM generate_series(1, seat_counts[i])
                    RETURNING number AS ticket, number || '-' || secret AS code
                )
                SELECT json_agg(new) INTO issued FROM new WHERE hold_seconds = 0;
            ELSE
                -- The index gives every order its rows in the same order, so they cannot deadlock.
                WITH taken AS (
                    UPDATE places SET ticket = nextval('tickets_number_seq')
                    WHERE event = item.id AND name = ANY (picks) AND category = categories[i] AND ticket IS NULL
                    RETURNING ticket, name AS place
                ), new AS (
                    INSERT INTO tickets (number, event, customer, order_id, category) OVERRIDING SYSTEM VALUE
                    SELECT ticket, item.id, buyer, new_id, categories[i] FROM taken
                    RETURNING number AS ticket, number || '-' || secret AS code
                )
                SELECT json_agg(seat) FILTER (WHERE hold_seconds = 0), count(*) INTO issued, had
                FROM (new JOIN taken USING (ticket)) seat;
                IF had <> seat_counts[i] THEN
                    RAISE 'place_taken';
                END IF;
            END IF;

            event_ids[i] := item.id;
            items[i] := json_build_object(
                'event', item.name, 'seats', seat_counts[i], 'category', categories[i], 'tickets', issued);
        END LOOP;

        reply := json_build_object('outcome', CASE hold_seconds WHEN 0 THEN 'booked' ELSE 'held' END,
            'orderID', new_id, 'customerID', buyer, 'items', items);
        INSERT INTO answers VALUES (sent_by, sent_key, request, reply);

        IF picks IS NOT NULL THEN
            RETURN reply;
        END IF;

        -- Other orders of the event wait from here to the commit, so nothing else is left to do.
        FOR need IN
            SELECT event, category, sum(seats)::integer AS seats, grouping(category) = 1 AS is_total
            FROM unnest(event_ids, categories, seat_counts) AS wanted (event, category, seats)
            GROUP BY event, ROLLUP (category) ORDER BY event, category NULLS FIRST
        LOOP
            IF need.is_total THEN
                -- This lock is a queue, in which a commit wakes one order. Those that wait for the row itself all
                -- wake at each commit and follow its new versions, which slows a popular event down.
                PERFORM pg_advisory_xact_lock(0, need.event);
                UPDATE event_seats SET booked = booked + need.seats WHERE event = need.event;
            ELSE
                UPDATE category_seats SET booked = booked + need.seats
                WHERE event = need.event AND category = need.category;
            END IF;
            IF NOT FOUND THEN
                RAISE 'unknown_category';
            END IF;
        END LOOP;
        RETURN reply;
    EXCEPTION
        WHEN check_violation THEN
            reply := '{"code":"event_full"}';
        WHEN raise_exception THEN
            reply := format('{"code":"%s"}', SQLERRM);
        WHEN unique_violation THEN -- another customer's order has taken the key meanwhile
            RETURN reused;
    END;

    -- The block is undone. A refusal is an answer, too.
    INSERT INTO answers VALUES (sent_by, sent_key, request, reply) ON CONFLICT DO NOTHING;
    RETURN CASE WHEN FOUND THEN reply ELSE reused END;
END
$$;
