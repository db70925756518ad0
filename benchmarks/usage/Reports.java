// Copyright (c) 2026, the pg_access.reconcile authors
// GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
// SPDX-License-Identifier: GPL-3.0-or-later

import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.sql.Statement;

/** A reporting job that streams results with a fetch size, and rolls back like a connection pool. */
public class Reports {
    public static void main(String[] arguments) throws SQLException {
        try (Connection connection = DriverManager.getConnection(arguments[0])) {
            Statement statement = connection.createStatement();
            statement.execute("SELECT orders.id FROM shop.orders");
            statement.execute("SELECT orders.id FROM shop.archive AS orders");
            statement.execute("SELECT shop.count_stock()");
            statement.execute("UPDATE shop.jobs SET state = 'new' WHERE id = 1");

            connection.setAutoCommit(false);
            for (String table : new String[] {"customers", "events"}) {
                Statement streaming = connection.createStatement();
                streaming.setFetchSize(1);
                streaming.executeQuery("SELECT * FROM shop." + table).next();
            }
            connection.rollback();
        }
    }
}
