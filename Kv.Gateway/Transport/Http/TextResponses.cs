using System.Text.Encodings.Web;
using System.Text.RegularExpressions;

namespace Kv.Gateway.Http;

/// <summary>Writes small HTTP responses with etcd's bodies and headers.</summary>
internal static partial class TextResponses
{
    public const string Text = "text/plain; charset=utf-8";

    private const string Html = "text/html; charset=utf-8";

    public static Task Write(HttpContext context, int status, string contentType, string body, bool noSniff = false) =>
        Write(context, status, contentType, System.Text.Encoding.UTF8.GetBytes(body), noSniff);

    /// <summary>Writes a text in UTF-8.</summary>
    public static Task Write(HttpContext context, int status, string contentType, byte[] body, bool noSniff = false)
    {
        var response = context.Response;
        response.StatusCode = status;
        response.ContentType = contentType;
        if (noSniff)
        {
            response.Headers.XContentTypeOptions = "nosniff";
        }

        response.ContentLength = body.Length;
        return response.Body.WriteAsync(body, context.RequestAborted).AsTask();
    }

    /// <summary>Responds to an unknown path as Go does: with a redirect if it has repeated slashes, otherwise with 404.</summary>
    public static Task UnknownPath(HttpContext context) =>
        HasDoubledSlash(context.Request.Path.Value!) ? RedirectAsync(context, Slashes.Replace(context.Request.Path.Value!, "/")) : NotFound(context);

    /// <summary>Responds with Go's 404.</summary>
    public static Task NotFound(HttpContext context) => Write(context, 404, Text, "404 page not found\n", noSniff: true);

    /// <summary>Returns middleware that answers every OPTIONS request with 200, as etcd's client port does.</summary>
    public static RequestDelegate AnswerOptions(RequestDelegate next) => http => HttpMethods.IsOptions(http.Request.Method) ? Task.CompletedTask : next(http);

    /// <summary>Whether the path has repeated slashes, which Go's server removes with a redirect.</summary>
    public static bool HasDoubledSlash(string path) => path.Contains("//", StringComparison.Ordinal);

    /// <summary>Redirects to another path on this server and keeps the query.</summary>
    public static Task RedirectAsync(HttpContext context, PathString path)
    {
        var location = path.ToUriComponent() + context.Request.QueryString.ToUriComponent();
        context.Response.Headers.Location = location;
        if (HttpMethods.IsGet(context.Request.Method))
        {
            return Write(
                context, StatusCodes.Status301MovedPermanently, Html, $"<a href=\"{HtmlEncoder.Default.Encode(location)}\">Moved Permanently</a>.\n\n");
        }

        context.Response.StatusCode = StatusCodes.Status301MovedPermanently;
        return Task.CompletedTask;
    }

    /// <summary>Whether the method is GET; responds with 405 if not.</summary>
    public static bool IsGet(HttpContext context, out Task refusal)
    {
        if (HttpMethods.IsGet(context.Request.Method))
        {
            refusal = Task.CompletedTask;
            return true;
        }

        context.Response.Headers.Allow = "GET";
        refusal = Write(context, 405, Text, "Method Not Allowed\n", noSniff: true);
        return false;
    }

    [GeneratedRegex("//+")]
    private static partial Regex Slashes { get; }
}
