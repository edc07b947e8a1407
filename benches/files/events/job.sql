select region, sum(cents) as cents from read_ndjson('input', columns = {region: 'text', cents: 'bigint'}) group by region
