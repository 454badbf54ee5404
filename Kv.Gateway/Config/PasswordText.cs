using System.Text;

namespace Kv.Gateway.Config;

/// <summary>Reads a password from a variable or a file, as people save it.</summary>
internal static class PasswordText
{
    /// <summary>bcrypt ignores the rest.</summary>
    private const int MaxBytes = 72;

    /// <summary>Returns the password without a byte order mark and without the white space around it.</summary>
    /// <param name="source">The variable or the file, for messages.</param>
    /// <exception cref="FormatException">The text is not one password. The message does not quote it.</exception>
    public static string Read(string text, string source)
    {
        var password = text.TrimStart('\uFEFF').Trim();
        return Problem(password) is { } problem ? throw new FormatException($"{source} {problem}") : password;
    }

    private static string? Problem(string password) => password switch
    {
        "" => "is empty: set a password, or remove the variable to run without one",
        _ when password.AsSpan().ContainsAny('\0', '\uFFFD') => "is not UTF-8 text: save it as UTF-8",
        _ when password.AsSpan().ContainsAny('\r', '\n') => "has more than one line: keep only the password",
        _ when password.Any(static letter => char.IsControl(letter) && letter != '\t') => "has a control character: keep only the password",
        _ when Encoding.UTF8.GetByteCount(password) > MaxBytes => $"has more than the {MaxBytes} bytes that a password may have",
        _ => null,
    };
}
