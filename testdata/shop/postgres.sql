-- The shop of schema.yaml for PostgreSQL: the same tables, indexes and five transactions.
--
-- Each transaction is a function that takes the procedure's params and returns its result, both as JSON.
-- An abort is an exception whose message is the code. The functions run at the default isolation, read committed.
-- Those that write lock their rows in one order, and those that only read are STABLE, so they see one snapshot.

CREATE TABLE warehouse (
    id int PRIMARY KEY, name text NOT NULL, street_1 text NOT NULL, street_2 text NOT NULL, city text NOT NULL,
    state text NOT NULL, zip text NOT NULL, tax int NOT NULL, ytd bigint NOT NULL
);
CREATE TABLE district (
    w int, id int, name text NOT NULL, street_1 text NOT NULL, street_2 text NOT NULL, city text NOT NULL,
    state text NOT NULL, zip text NOT NULL, tax int NOT NULL, ytd bigint NOT NULL, next_o int NOT NULL,
    PRIMARY KEY (w, id)
);
CREATE TABLE customer (
    w int, d int, id int, first text NOT NULL, middle text NOT NULL, last text NOT NULL,
    street_1 text NOT NULL, street_2 text NOT NULL, city text NOT NULL, state text NOT NULL, zip text NOT NULL,
    phone text NOT NULL, since timestamptz NOT NULL, credit text NOT NULL CHECK (credit IN ('GC', 'BC')),
    credit_lim bigint NOT NULL, discount int NOT NULL, balance bigint NOT NULL, ytd_payment bigint NOT NULL,
    payment_cnt int NOT NULL, delivery_cnt int NOT NULL, data text NOT NULL,
    PRIMARY KEY (w, d, id)
);
CREATE INDEX by_last ON customer (w, d, last, first);
CREATE TABLE history (
    c_w int, c_d int, c int, n int, w int NOT NULL, d int NOT NULL, date timestamptz NOT NULL, amount bigint NOT NULL, data text NOT NULL,
    PRIMARY KEY (c_w, c_d, c, n)
);
CREATE INDEX by_district ON history (w, d);
CREATE TABLE new_order (w int, d int, o int, PRIMARY KEY (w, d, o));
CREATE TABLE orders (
    w int, d int, id int, c int NOT NULL, entry_d timestamptz NOT NULL, carrier int, ol_cnt int NOT NULL, all_local bool NOT NULL,
    PRIMARY KEY (w, d, id)
);
CREATE INDEX by_customer ON orders (w, d, c, id);
CREATE TABLE order_line (
    w int, d int, o int, number int, i int NOT NULL, supply_w int NOT NULL, delivery_d timestamptz,
    quantity int NOT NULL, amount bigint NOT NULL, dist_info text NOT NULL,
    PRIMARY KEY (w, d, o, number)
);
CREATE TABLE item (id int PRIMARY KEY, im int NOT NULL, name text NOT NULL, price bigint NOT NULL, data text NOT NULL);
CREATE TABLE stock (
    w int, i int, quantity int NOT NULL,
    dist_01 text NOT NULL, dist_02 text NOT NULL, dist_03 text NOT NULL, dist_04 text NOT NULL, dist_05 text NOT NULL,
    dist_06 text NOT NULL, dist_07 text NOT NULL, dist_08 text NOT NULL, dist_09 text NOT NULL, dist_10 text NOT NULL,
    ytd bigint NOT NULL, order_cnt int NOT NULL, remote_cnt int NOT NULL, data text NOT NULL,
    PRIMARY KEY (w, i)
);

-- Lockstep's muldiv rounds half to even, and PostgreSQL's round doesn't. No argument is negative.
CREATE FUNCTION muldiv(a bigint, b bigint, c bigint) RETURNS bigint LANGUAGE sql IMMUTABLE AS $$
    SELECT a * b / c + (2 * (a * b % c) + a * b / c % 2 > c)::int
$$;

-- The customer with a number, or the middle one of those with a last name.
CREATE FUNCTION find_customer(p_w int, p_d int, p_c int, p_last text) RETURNS int LANGUAGE plpgsql STABLE AS $$
DECLARE
    named int[];
BEGIN
    IF (p_c IS NULL) = (p_last IS NULL) THEN
        RAISE 'bad_customer';
    END IF;
    IF p_last IS NULL THEN
        RETURN p_c;
    END IF;
    named := ARRAY(SELECT id FROM customer WHERE w = p_w AND d = p_d AND last = p_last ORDER BY first, id);
    IF cardinality(named) = 0 THEN
        RAISE 'no_such_name';
    END IF;
    RETURN named[(cardinality(named) + 1) / 2];
END $$;

CREATE FUNCTION new_order(params jsonb) RETURNS json LANGUAGE plpgsql AS $$
DECLARE
    p_w int := params->'w';
    p_d int := params->'d';
    p_c int := params->'c';
    line_count int := jsonb_array_length(params->'lines');
    w_tax int;
    d_tax int;
    order_id int;
    buyer record;
    line record;
    product record;
    stored record;
    shown json[] := array_fill(NULL::json, ARRAY[line_count]);
    gross bigint := 0;
BEGIN
    IF line_count NOT BETWEEN 5 AND 15 THEN
        RAISE 'bad_lines';
    END IF;
    SELECT tax INTO STRICT w_tax FROM warehouse WHERE id = p_w;
    SELECT last, credit, discount INTO STRICT buyer FROM customer WHERE w = p_w AND d = p_d AND id = p_c;
    UPDATE district SET next_o = next_o + 1 WHERE w = p_w AND id = p_d RETURNING next_o - 1, tax INTO STRICT order_id, d_tax;
    INSERT INTO orders VALUES (p_w, p_d, order_id, p_c, now(), NULL, line_count,
        (SELECT bool_and((l->'supply_w')::int = p_w) FROM jsonb_array_elements(params->'lines') l));
    INSERT INTO new_order VALUES (p_w, p_d, order_id);
    -- In the order of the lines, two orders could deadlock, and PostgreSQL needs a second to notice that.
    FOR line IN
        SELECT (l->'supply_w')::int AS supply_w, (l->'i')::int AS i, n::int, (l->'quantity')::int AS quantity
        FROM jsonb_array_elements(params->'lines') WITH ORDINALITY AS given(l, n) ORDER BY 1, 2, 3
    LOOP
        SELECT name, price, data INTO product FROM item WHERE id = line.i;
        IF NOT FOUND THEN
            RAISE 'unused_item';
        END IF;
        UPDATE stock SET quantity = quantity - line.quantity + CASE WHEN quantity >= line.quantity + 10 THEN 0 ELSE 91 END,
                ytd = ytd + line.quantity, order_cnt = order_cnt + 1, remote_cnt = remote_cnt + (line.supply_w <> p_w)::int
            WHERE w = line.supply_w AND i = line.i
            RETURNING quantity, data, (ARRAY[dist_01, dist_02, dist_03, dist_04, dist_05, dist_06, dist_07, dist_08, dist_09, dist_10])[p_d] AS info
            INTO STRICT stored;
        INSERT INTO order_line
            VALUES (p_w, p_d, order_id, line.n, line.i, line.supply_w, NULL, line.quantity, line.quantity * product.price, stored.info);
        gross := gross + line.quantity * product.price;
        shown[line.n] := json_build_object('i', line.i, 'supply_w', line.supply_w, 'name', product.name, 'quantity', line.quantity,
            'stock', stored.quantity, 'price', product.price, 'amount', line.quantity * product.price,
            'brand_generic', CASE WHEN product.data LIKE '%ORIGINAL%' AND stored.data LIKE '%ORIGINAL%' THEN 'B' ELSE 'G' END);
    END LOOP;
    gross := muldiv(gross, 10000 - buyer.discount, 10000);
    RETURN json_build_object('o', order_id, 'last', buyer.last, 'credit', buyer.credit, 'discount', buyer.discount,
        'w_tax', w_tax, 'd_tax', d_tax, 'entry_d', now(), 'lines', shown, 'total', muldiv(gross, 10000 + w_tax + d_tax, 10000));
END $$;

CREATE FUNCTION payment(params jsonb) RETURNS json LANGUAGE plpgsql AS $$
DECLARE
    p_w int := params->'w';
    p_d int := params->'d';
    p_c_w int := params->'c_w';
    p_c_d int := params->'c_d';
    p_amount bigint := params->'amount';
    p_c int := find_customer(p_c_w, p_c_d, (params->'c')::int, params->>'last');
    note text := concat_ws(' ', p_c, p_c_d, p_c_w, p_d, p_w, p_amount) || '|';
    w_name text;
    d_name text;
    payer record;
BEGIN
    UPDATE warehouse SET ytd = ytd + p_amount WHERE id = p_w RETURNING name INTO STRICT w_name;
    UPDATE district SET ytd = ytd + p_amount WHERE w = p_w AND id = p_d RETURNING name INTO STRICT d_name;
    UPDATE customer SET balance = balance - p_amount, ytd_payment = ytd_payment + p_amount, payment_cnt = payment_cnt + 1,
            data = CASE WHEN credit = 'GC' THEN data ELSE left(note || data, 500) END
        WHERE w = p_c_w AND d = p_c_d AND id = p_c
        RETURNING first, middle, last, credit, discount, balance, payment_cnt, data INTO STRICT payer;
    INSERT INTO history VALUES (p_c_w, p_c_d, p_c, payer.payment_cnt, p_w, p_d, now(), p_amount, w_name || '    ' || d_name);
    RETURN json_build_object('c', p_c, 'first', payer.first, 'middle', payer.middle, 'last', payer.last, 'credit', payer.credit,
        'discount', payer.discount, 'balance', payer.balance, 'date', now(),
        'data', CASE WHEN payer.credit = 'BC' THEN left(payer.data, 200) ELSE '' END);
END $$;

CREATE FUNCTION order_status(params jsonb) RETURNS json LANGUAGE plpgsql STABLE AS $$
DECLARE
    p_w int := params->'w';
    p_d int := params->'d';
    p_c int := find_customer(p_w, p_d, (params->'c')::int, params->>'last');
    buyer record;
    latest record;
    shown json;
BEGIN
    SELECT first, middle, last, balance INTO STRICT buyer FROM customer WHERE w = p_w AND d = p_d AND id = p_c;
    SELECT id, entry_d, carrier INTO latest FROM orders WHERE w = p_w AND d = p_d AND c = p_c ORDER BY id DESC LIMIT 1;
    IF FOUND THEN
        SELECT json_build_object('o', latest.id, 'entry_d', latest.entry_d, 'carrier', latest.carrier, 'lines', json_agg(
                json_build_object('i', i, 'supply_w', supply_w, 'quantity', quantity, 'amount', amount, 'delivery_d', delivery_d) ORDER BY number))
            INTO shown FROM order_line WHERE w = p_w AND d = p_d AND o = latest.id;
    END IF;
    RETURN json_build_object('c', p_c, 'first', buyer.first, 'middle', buyer.middle, 'last', buyer.last, 'balance', buyer.balance, 'order', shown);
END $$;

CREATE FUNCTION delivery(params jsonb) RETURNS json LANGUAGE plpgsql AS $$
DECLARE
    p_w int := params->'w';
    p_carrier int := params->'carrier';
    district_id int;
    due int;
    buyer int;
    owed bigint;
    delivered json[] := '{}';
BEGIN
    IF p_carrier NOT BETWEEN 1 AND 10 THEN
        RAISE 'bad_carrier';
    END IF;
    FOR district_id IN SELECT id FROM district WHERE w = p_w ORDER BY id LOOP
        -- If another delivery takes the oldest order meanwhile, FOR UPDATE goes on to the next.
        SELECT o INTO due FROM new_order WHERE w = p_w AND d = district_id ORDER BY o LIMIT 1 FOR UPDATE;
        CONTINUE WHEN NOT FOUND;
        DELETE FROM new_order WHERE w = p_w AND d = district_id AND o = due;
        UPDATE orders SET carrier = p_carrier WHERE w = p_w AND d = district_id AND id = due RETURNING c INTO STRICT buyer;
        WITH lines AS (UPDATE order_line SET delivery_d = now() WHERE w = p_w AND d = district_id AND o = due RETURNING amount)
            SELECT sum(amount) INTO owed FROM lines;
        UPDATE customer SET balance = balance + owed, delivery_cnt = delivery_cnt + 1 WHERE w = p_w AND d = district_id AND id = buyer;
        delivered := delivered || json_build_object('d', district_id, 'o', due);
    END LOOP;
    RETURN to_json(delivered);
END $$;

CREATE FUNCTION stock_level(params jsonb) RETURNS json LANGUAGE plpgsql STABLE AS $$
DECLARE
    p_w int := params->'w';
    p_d int := params->'d';
    p_threshold int := params->'threshold';
    next_order int;
    recent int[];
BEGIN
    SELECT next_o INTO STRICT next_order FROM district WHERE w = p_w AND id = p_d;
    -- With two statements, the planner can't choose a join that reads a warehouse's whole stock.
    recent := ARRAY(SELECT i FROM order_line WHERE w = p_w AND d = p_d AND o >= next_order - 20 AND o < next_order);
    RETURN to_json((SELECT count(*) FROM stock WHERE w = p_w AND i = ANY (recent) AND quantity < p_threshold));
END $$;
