# awk has only floats, so it counts whole cents.
BEGIN { FS = ","; print "id,account,amount,balance" }
NR > 1 {
    cents[$3] += int($4 * 100 + ($4 < 0 ? -0.5 : 0.5))
    printf "%s,%s,%s,%.2f\n", $1, $3, $4, cents[$3] / 100
}
