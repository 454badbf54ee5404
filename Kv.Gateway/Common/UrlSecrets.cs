using System.Text.RegularExpressions;

namespace Kv.Gateway.Common;

/// <summary>Removes the parts of URLs that can hold credentials.</summary>
internal static partial class UrlSecrets
{
    /// <summary>A URL's user with the password, its query, or an HTTP path, which for a discovery service is the token.</summary>
    [GeneratedRegex("""(?<=://)[^\s"]+(?=@)|(?<=://[^\s"?]*\?|https?://[^\s"/]*/)[^\s"\\]+""")]
    private static partial Regex Secret { get; }

    public static string Remove(string text) => Secret.Replace(text, "***");
}
