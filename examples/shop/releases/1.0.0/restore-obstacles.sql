-- Lists the obstacles to ./restore in this database, each after its kind.
WITH RECURSIVE
me AS (SELECT * FROM pg_roles WHERE rolname = current_user),
here AS (SELECT * FROM pg_database WHERE datname = current_database()),
-- The objects that the restore drops and makes again, with their parts.
mine (classid, objid) AS (
    SELECT classid, objid FROM pg_shdepend
    WHERE deptype = 'o' AND refobjid = (SELECT oid FROM me) AND dbid = (SELECT oid FROM here)
        AND (classid, objid) IS DISTINCT FROM ('pg_namespace'::regclass::oid, to_regnamespace('public')::oid)
    UNION
    SELECT d.classid, d.objid FROM pg_depend d JOIN mine ON (d.refclassid, d.refobjid) = (mine.classid, mine.objid)
    WHERE d.deptype <> 'n'
),
-- The objects of other users that would be dropped with them. A view depends on a table through its rule.
dependents (classid, objid, view) AS (
    SELECT d.classid, d.objid, r.ev_class FROM pg_depend d
    LEFT JOIN pg_rewrite r ON (d.classid, d.objid) = ('pg_rewrite'::regclass, r.oid)
    WHERE (d.refclassid, d.refobjid) IN (TABLE mine) AND (d.classid, d.objid) NOT IN (TABLE mine)
    UNION
    SELECT d.classid, d.objid, r.ev_class FROM dependents
    JOIN pg_depend d ON (d.refclassid, d.refobjid, d.deptype) = ('pg_class'::regclass, dependents.view, 'n')
    LEFT JOIN pg_rewrite r ON (d.classid, d.objid) = ('pg_rewrite'::regclass, r.oid)
)
SELECT 'view', format('the view %s.%s of %s would pass to %s: make %4$s its owner',
    n.nspname, c.relname, pg_get_userbyid(c.relowner), current_user)
FROM dependents JOIN pg_class c ON c.oid = view AND c.relkind = 'v' JOIN pg_namespace n ON n.oid = c.relnamespace
UNION
SELECT 'fatal', format('%s of another user would be dropped: make %s its owner',
    pg_describe_object(classid, objid, 0), current_user)
FROM dependents WHERE NOT EXISTS (SELECT FROM pg_class WHERE oid = view AND relkind = 'v')
UNION
SELECT 'fatal', format('%s may change the table %s, which would not be restored: make %1$s its owner',
    current_user, c.oid::regclass)
FROM pg_class c
WHERE relkind IN ('r', 'p') AND relpersistence <> 't' AND relowner <> (SELECT oid FROM me)
    AND relnamespace NOT IN ('pg_catalog'::regnamespace, 'information_schema'::regnamespace)
    AND has_table_privilege(c.oid, 'INSERT, UPDATE, DELETE, TRUNCATE')
    AND NOT EXISTS (SELECT FROM pg_depend WHERE (classid, objid, deptype) = ('pg_class'::regclass, c.oid, 'e'))
UNION
SELECT CASE WHEN p.puballtables OR p.pubowner = (SELECT oid FROM me) THEN 'publication' ELSE 'fatal' END,
    format('the subscribers of the publication %s would not follow: write an undo of your own', p.pubname)
FROM pg_publication p JOIN pg_publication_tables t USING (pubname)
JOIN pg_tables USING (schemaname, tablename) WHERE tableowner = current_user
UNION
SELECT 'fatal', format('only a superuser could create the extension %s again: let one own it', e.extname)
FROM pg_extension e JOIN me ON me.oid = e.extowner AND NOT me.rolsuper
JOIN pg_available_extension_versions v ON (v.name, v.version) = (e.extname, e.extversion)
WHERE v.superuser AND NOT v.trusted
UNION
SELECT 'fatal', format('%s owns a schema or an extension, but not the database: make %1$s its owner', current_user)
FROM me, here WHERE here.datdba <> me.oid
    AND me.oid IN (SELECT nspowner FROM pg_namespace UNION SELECT extowner FROM pg_extension)
UNION
SELECT 'fatal', format('%s owns the schema public, which needs PostgreSQL 14: let another user own it', current_user)
FROM pg_namespace WHERE nspname = 'public' AND nspowner = (SELECT oid FROM me) AND to_regrole('pg_database_owner') IS NULL
UNION
SELECT 'fatal', format('%s owns the system catalogs: give the application a user of its own', current_user)
FROM me WHERE oid = 10
ORDER BY 2;
