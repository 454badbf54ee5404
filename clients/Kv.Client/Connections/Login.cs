using System.Text.RegularExpressions;

namespace Kv.Client.Connections;

/// <summary>A client's user and password, from its options or from endpoints such as <c>http://USER:PASSWORD@HOST:PORT</c>.</summary>
/// <remarks>It is no record, because a record's text would show the password.</remarks>
internal sealed partial class Login(string user, string password)
{
    public string User => user;

    public string Password => password;

    /// <summary>It extends to the last @, so that a password with an unescaped character never counts as part of the address.</summary>
    [GeneratedRegex(@"^(?<scheme>\w+://)?(?<user>[^:]*)(:(?<password>.*))?@", RegexOptions.Singleline)]
    private static partial Regex InEndpoint { get; }

    /// <summary>Returns the login of the options, or else that of their endpoints; null if neither has one.</summary>
    /// <exception cref="ArgumentException">The endpoints have different logins.</exception>
    public static Login? Of(KvClientOptions options)
    {
        if (options.User is not null)
        {
            return new Login(options.User, options.Password ?? "");
        }

        var logins = options.Endpoints.SelectMany(Endpoint.Split)
            .Select(static text => InEndpoint.Match(text))
            .Where(static match => match.Success)
            .Select(static match => (User: Decode(match.Groups["user"]), Password: Decode(match.Groups["password"])))
            .Distinct()
            .ToList();
        return logins switch
        {
            [] => null,
            [var only] => new Login(only.User, only.Password),
            _ => throw new ArgumentException("The endpoints have different users or passwords, but a client logs in as one user.", nameof(options)),
        };
    }

    /// <summary>Returns an endpoint without its user and password.</summary>
    public static string RemoveFrom(string endpoint) => InEndpoint.Replace(endpoint, "${scheme}");

    private static string Decode(Group part) => Uri.UnescapeDataString(part.Value);
}
