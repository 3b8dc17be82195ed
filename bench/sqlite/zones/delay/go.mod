module synod/bench/delay

go 1.27
