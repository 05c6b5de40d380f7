# A normal week with a project. It leaves its measurements in responses.txt and replicas.txt.
. ../steps.sh
fetch() { curl -fsS -m 20 "http://$ADDRESS:8080$1"; }

run up -d --build
show run --rm app migrate
show run --rm app migrate
echo "insert into products values ('coffee')" | show exec -T db psql -q
show exec db psql -Atc "select count(*) from products"
retry fetch /
fetch /visit

mkdir static && echo "closed on Sunday" > static/hours
run cp static web:/tmp
show logs --no-log-prefix app
run restart web
retry fetch /static/hours

run stop
fetch / || echo "no answer"
run start
retry fetch /
fetch /visit
fetch /static/hours

sed -i 's/"v1"/"v2"/' app/shop
while [ ! -e updated ]; do fetch / || echo lost; sleep 0.1; done > responses.txt &
run up -d --build --wait
retry grep -q v2 responses.txt
touch updated && wait
fetch /

run up -d --wait --scale app=3
$COMPOSE ps --format json app > replicas.txt
show exec --index 3 app wget -qO- http://127.0.0.1:3000/
run down
fetch / || echo "no answer"
