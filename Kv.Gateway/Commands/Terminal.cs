using System.Buffers;
using System.Globalization;
using System.Text;
using Grpc.Core;
using Kv.Gateway.Config;

namespace Kv.Gateway.Commands;

/// <summary>Asks for a client command's password, and escapes its output so that foreign text cannot move the cursor, hide text or begin a line.</summary>
internal static class Terminal
{
    /// <summary>Reads a line from the console without echoing it.</summary>
    public static string ReadHiddenLine()
    {
        var line = new StringBuilder();
        for (var key = Console.ReadKey(intercept: true); key.Key != ConsoleKey.Enter; key = Console.ReadKey(intercept: true))
        {
            if (key.Key == ConsoleKey.Backspace)
            {
                line.Length = Math.Max(0, line.Length - 1);
            }
            else
            {
                line.Append(key.KeyChar);
            }
        }

        return line.ToString();
    }

    /// <summary>Asks for the password if there is a user without one.</summary>
    /// <param name="connection">The options from the command line.</param>
    /// <param name="read">Reads the password; null if the input is not a terminal.</param>
    /// <param name="prompt">Receives the question.</param>
    /// <exception cref="FormatException">A password is needed, and there is no terminal.</exception>
    public static EtcdClientOptions WithPassword(EtcdClientOptions connection, Func<string>? read, TextWriter prompt)
    {
        if (connection is not { User.Length: > 0, Password: "" })
        {
            return connection;
        }

        if (read is null)
        {
            throw new FormatException("--user needs a password: use --password, ETCDCTL_PASSWORD or --user NAME:PASSWORD");
        }

        prompt.Write("Password: ");
        var password = read();
        prompt.WriteLine();
        return connection with { Password = password };
    }

    /// <summary>Formats the failure that ends a command.</summary>
    public static string ErrorLine(Exception failure) => "Error: " + Printable(failure switch
    {
        RpcException { StatusCode: StatusCode.Unauthenticated } refused => $"{refused.Status.Detail}; log in with --user, or with --cert and --key",
        RpcException refused => refused.Status.Detail,
        _ => failure.Message,
    });

    /// <summary>Escapes the invisible characters of a message.</summary>
    public static string Printable(string text) => Escape(Encoding.UTF8.GetBytes(text), escapesBackslash: false);

    /// <summary>Shows a key as UTF-8. Other bytes and invisible characters become <c>\xNN</c>, and a backslash is doubled.</summary>
    public static string Key(ReadOnlySpan<byte> key) => Escape(key, escapesBackslash: true);

    /// <summary>Aligns rows of cells in columns.</summary>
    public static IEnumerable<string> Table(List<string[]> rows)
    {
        var widths = Enumerable.Range(0, rows[0].Length).Select(column => rows.Max(row => row[column].Length)).ToList();
        return rows.Select(row => string.Join("  ", row.Select((cell, column) => cell.PadRight(widths[column]))).TrimEnd());
    }

    private static string Escape(ReadOnlySpan<byte> bytes, bool escapesBackslash)
    {
        var text = new StringBuilder();
        while (!bytes.IsEmpty)
        {
            if (Rune.DecodeFromUtf8(bytes, out var rune, out var length) == OperationStatus.Done && IsVisible(rune))
            {
                text.Append(escapesBackslash && rune.Value == '\\' ? @"\\" : rune.ToString());
            }
            else
            {
                foreach (var one in bytes[..length])
                {
                    text.Append(CultureInfo.InvariantCulture, $"\\x{one:x2}");
                }
            }

            bytes = bytes[length..];
        }

        return text.ToString();
    }

    private static bool IsVisible(Rune rune) => Rune.GetUnicodeCategory(rune)
        is not (UnicodeCategory.Control or UnicodeCategory.Format or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator);
}
