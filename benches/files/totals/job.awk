# Splitting at commas is right here, because the quoted cells come after the two that the job needs.
BEGIN { FS = ","; print "region,cents" }
NR > 1 { totals[$2] += $3 }
END { for (region in totals) printf "%s,%.0f\n", region, totals[region] }
