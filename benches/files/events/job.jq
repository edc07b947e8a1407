reduce inputs as $event ({}; .[$event.region] += $event.cents)
| "region,cents", (to_entries[] | "\(.key),\(.value)")
