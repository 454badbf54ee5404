using System.Text;

namespace Kv.Gateway.Http2;

/// <summary>Texts as Go prints them, for errors that clients compare.</summary>
internal static class GoText
{
    /// <summary>Quotes a text as Go's <c>%q</c> does.</summary>
    public static string Quote(string text)
    {
        var quoted = new StringBuilder(text.Length + 2).Append('"');
        foreach (var c in text)
        {
            _ = c switch
            {
                '"' or '\\' => quoted.Append('\\').Append(c),
                '\t' => quoted.Append("\\t"),
                _ => quoted.Append(c),
            };
        }

        return quoted.Append('"').ToString();
    }
}
