select "order", cents from (select *, row_number() over () as line from read_csv('input'))
qualify row_number() over (partition by "order" order by line) > 1
