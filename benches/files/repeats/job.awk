BEGIN { FS = "," }
NR == 1 || seen[$1]++
