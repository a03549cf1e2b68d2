module httpproxy

go 1.24
