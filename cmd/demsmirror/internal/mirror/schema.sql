-- Version 1 of the copy. Users' queries depend on these names, and their files on this layout. So a later version adds a
-- migration, and changes nothing here. The manual describes the columns: docs/reference/sql-tables.md.
--
-- Every table has a primary key, because PostgreSQL cannot update one without it in a database that is being replicated.
-- Users open the file with their own SQLite, which must be able to parse all of this. So avoid recent syntax, such as the
-- "is distinct from" of version 3.39.

create table sync (
    schema_version integer primary key,
    cluster_id     text,
    bookmark       text not null,
    synced_at      {instant},
    last_change_at {instant},
    complete_since {instant},
    verified_at    {instant}
);

insert into sync (schema_version, bookmark) values (1, '0');

create table gaps (
    started_at {instant},
    ended_at   {instant} not null,
    bookmark   text primary key
);

create table events (
    id         {id} primary key,
    event_type text not null,
    event_id   text not null,
    city       text not null,
    title      text,
    date       {day},
    start_time text,
    end_date   {day},
    end_time   text,
    venue      text,
    capacity   integer not null,
    created_at {instant},
    ended_at   {instant},
    end_reason text
);

create unique index events_current on events (event_id, event_type) where ended_at is null;

create table orders (
    id          {id} primary key,
    customer_id text,
    order_id    text not null,
    state       text not null,
    created_at  {instant},
    expires_at  {instant},
    booked_at   {instant},
    ended_at    {instant}
);

create index orders_by_order_id on orders (order_id, customer_id);

create table cart_items (
    order_ref {id} not null,
    item      integer not null,
    event_ref {id} not null,
    category  text,
    seats     integer not null,
    primary key (order_ref, item)
);

create table tickets (
    number        {id} primary key,
    event_ref     {id} not null,
    order_ref     {id},
    customer_id   text,
    category      text,
    place         text,
    ticket_type   text,
    booked_at     {instant},
    booked_by     text,
    replaces      {id},
    sold_at       {instant},
    sold_on       {day},
    checked_in_at {instant},
    ended_at      {instant},
    ended_by      text,
    end_reason    text,
    cancelled_on  {day}
);

create index tickets_by_event on tickets (event_ref, customer_id);

create index tickets_by_order on tickets (order_ref) where order_ref is not null;

create index tickets_by_sale on tickets (sold_on, event_ref, ticket_type) where sold_on is not null;

create index tickets_by_cancellation on tickets (cancelled_on, event_ref, ticket_type) where cancelled_on is not null;

-- A ticket that is replaced passes sold_on to its successor, so each seat's sale is counted once.
--
-- The first half has the rows with a sale, and the second those with only cancellations. Grouping a union of all sales and
-- cancellations would be shorter, but SQLite would then read every ticket to report on one day.
create view daily_sales as
select day, event_type, event_id, title, ticket_type, sold, cancelled, event_ref
from (
    select sold_on as day, event_ref, ticket_type, count(*) as sold, (
        select count(*) from tickets c
        where c.cancelled_on = t.sold_on and c.event_ref = t.event_ref
        and coalesce(c.ticket_type, '') = coalesce(t.ticket_type, '')
    ) as cancelled
    from tickets t where sold_on is not null
    group by sold_on, event_ref, ticket_type

    union all

    select cancelled_on, event_ref, ticket_type, 0, count(*)
    from tickets t where cancelled_on is not null
    group by cancelled_on, event_ref, ticket_type
    having not exists (
        select 1 from tickets s
        where s.sold_on = t.cancelled_on and s.event_ref = t.event_ref
        and coalesce(s.ticket_type, '') = coalesce(t.ticket_type, ''))
) as counted
join events on events.id = event_ref;
