-- For each table: end the rows that have vanished, update those that remain, and add the new ones. Tickets come last, because
-- they refer to the others. What happened to a vanished row is unknown, and so are the times of a new one.

update events set ended_at = {now}, end_reason = 'unknown'
where ended_at is null
and not exists (select 1 from exported_events x where x.event_id = events.event_id and x.event_type = events.event_type);

update events
set title = x.title, date = x.date, start_time = x.start_time, end_date = x.end_date, end_time = x.end_time, venue = x.venue,
    capacity = x.capacity
from exported_events x
where x.event_id = events.event_id and x.event_type = events.event_type and events.ended_at is null;

insert into events (id, event_type, event_id, city, title, date, start_time, end_date, end_time, venue, capacity)
select (select coalesce(max(id), 0) from events) + row_number() over (order by event_id, event_type),
    event_type, event_id, city, title, date, start_time, end_date, end_time, venue, capacity
from exported_events x
where not exists (select 1 from events e where e.event_id = x.event_id and e.event_type = x.event_type and e.ended_at is null);

-- A booked order is never held again. So if the export has it as held, that is a new order with the same ID.
update orders set ended_at = {now}, state = 'unknown'
where ended_at is null
and not exists (
    select 1 from exported_orders x
    where x.order_id = orders.order_id and x.customer_id = orders.customer_id and (orders.state = 'held' or x.state = 'booked'));

delete from cart_items where order_ref in (select id from orders where ended_at is null and state = 'held');

update orders set state = x.state, expires_at = x.expires_at
from exported_orders x
where x.order_id = orders.order_id and x.customer_id = orders.customer_id and orders.ended_at is null and orders.state = 'held';

insert into orders (id, customer_id, order_id, state, expires_at)
select (select coalesce(max(id), 0) from orders) + row_number() over (order by order_id, customer_id),
    customer_id, order_id, state, expires_at
from exported_orders x
where not exists (select 1 from orders o where o.order_id = x.order_id and o.customer_id = x.customer_id and o.ended_at is null);

insert into cart_items (order_ref, item, event_ref, category, seats)
select o.id, row_number() over (partition by o.id order by e.id, category), e.id, category, seats
from exported_cart_items x
join orders o on o.order_id = x.order_id and o.customer_id = x.customer_id and o.ended_at is null
join events e on e.event_id = x.event_id and e.event_type = x.event_type and e.ended_at is null;

update tickets set ended_at = {now}, end_reason = 'unknown'
where ended_at is null and not exists (select 1 from exported_tickets x where x.number = tickets.number);

-- A ticket keeps its customer, order and category for life. The rest can change.
insert into tickets (number, event_ref, order_ref, customer_id, category, place, ticket_type, checked_in_at)
select number, e.id, o.id, x.customer_id, category, place, ticket_type, checked_in_at
from exported_tickets x
join events e on e.event_id = x.event_id and e.event_type = x.event_type and e.ended_at is null
left join orders o on o.order_id = x.order_id and o.customer_id = x.customer_id and o.ended_at is null
where true -- SQLite needs this to tell the next line from a join
on conflict (number) do update
set event_ref = excluded.event_ref, place = excluded.place, ticket_type = excluded.ticket_type, checked_in_at = excluded.checked_in_at
