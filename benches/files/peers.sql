-- Each query follows the name of its program. `input` is the file, as DuckDB detects it.

-- totals
select region, sum(cents) from input group by 1;

-- customers
select customer, sum(cents) from input group by 1;

-- ranking
select customer, sum(count) from input group by 1 order by 2 desc, 1;

-- ordered
select region, customer, sum(cents) from input group by 1, 2 order by 1, 2;

-- medians
select region, quantile_disc(cents, 0.5) from input group by 1;

-- repeats
select "order", cents from input qualify row_number() over (partition by "order" order by id) > 1;

-- filter
select id, customer, cents, note from input where cents >= 90000;

-- balances
select id, region, amount, sum(amount::decimal(18, 2)) over (partition by region order by id) from input;

-- taxes
select region, sum(round(amount::decimal(18, 2) * count * 0.19, 2)) from input group by 1;

-- local_days
select timezone('Europe/Berlin', "at")::date, count(*) from input group by 1;

-- due_dates
select date_trunc('week', (day + interval 1 month)::date + count::int)::date, sum(cents) from input group by 1;

-- parsed_dates
select day - timezone('UTC', "at")::date, count(*) from input group by 1;

-- visits
select count(*) from (
    select lead("at") over (partition by customer order by id) as next, "at" from input
) where next is null or next >= "at" + interval 30 minute;

-- words
select word, count(*) from (select unnest(string_split(lower(note), ' ')) as word from input) group by 1;

-- characters
select left(note, 7), sum(length(note)) from input group by 1;

-- tags
select tag, count(*) from (select unnest(string_split(tags, '|')) as tag from input) group by 1;

-- patterns
select regexp_extract(note, '([\pL\d_]+) #\d+', 1) as key, count(*) from input where key != '' group by 1;

-- labels
select format('{:08}/{:.<12}/{}/{:,}', id, region, day::text, cents) from input;

-- hashes
select id, sha256(customer) from input;

-- bills
select id, coalesce(list_sum([item.count * item.cents for item in items]), 0) from input;

-- requests
select split_part(column5, ' ', 2), sum(column7) from input group by 1;
