select region, sum(cents) as cents from read_csv('input') group by region
