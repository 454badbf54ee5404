using System.Text;

namespace Kv.Gateway.Ui;

/// <summary>Prepares a health check's output for display.</summary>
internal static class CheckOutput
{
    private const int MaxLength = 1000;
    private const string SchemeEnd = "://", Hidden = "***";

    /// <summary>Hides the credentials and the query of each URL, because the output quotes the check's target. Long output is truncated.</summary>
    public static string Redact(string output)
    {
        var shown = new StringBuilder();
        var rest = output.AsSpan();
        while (shown.Length <= MaxLength && rest.IndexOf(SchemeEnd, StringComparison.Ordinal) is >= 0 and var scheme)
        {
            shown.Append(rest[..(scheme + SchemeEnd.Length)]);
            rest = rest[(scheme + SchemeEnd.Length)..];
            var url = (rest.IndexOfAny(' ', '\n', '"') is >= 0 and var end ? rest[..end] : rest).TrimEnd(':');
            rest = rest[url.Length..];
            if ((url.IndexOf('/') is >= 0 and var path ? url[..path] : url).LastIndexOf('@') is >= 0 and var at)
            {
                shown.Append(Hidden);
                url = url[at..];
            }

            var query = url.IndexOf('?');
            shown.Append(query < 0 ? url : url[..(query + 1)]).Append(query < 0 ? "" : Hidden);
        }

        return ListJson.Shorten(shown.Append(rest[..Math.Min(rest.Length, MaxLength + 1)]).ToString(), MaxLength);
    }
}
