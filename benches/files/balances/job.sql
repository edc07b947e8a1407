select id, account, amount, sum(amount) over (partition by account order by id) as balance
from read_csv('input', types = {amount: 'decimal(18, 2)'})
