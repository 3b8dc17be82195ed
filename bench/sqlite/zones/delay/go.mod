module synod/bench/delay

go 1.26
