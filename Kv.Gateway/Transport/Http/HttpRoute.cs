namespace Kv.Gateway.Http;

/// <summary>A row of a <see cref="RouteTable"/>.</summary>
/// <param name="Path">An exact path, or one such as <c>/v3/**</c>, which matches <c>/v3</c> and all paths below it.</param>
/// <param name="IsReplaceable">Whether an endpoint that an application maps at the same path takes precedence.</param>
internal sealed record HttpRoute(string Path, RequestDelegate Serve, bool IsReplaceable = false)
{
    /// <summary>The end of a path that matches all paths below it.</summary>
    public const string Below = "/**";

    /// <summary>The path without <see cref="Below"/>; null for an exact path.</summary>
    public string? Subtree { get; } = Path.EndsWith(Below, StringComparison.Ordinal) ? Path[..^Below.Length] : null;

    /// <summary>The path as a route template of ASP.NET Core.</summary>
    public string Template => Subtree is null ? Path : Subtree + "/{**path}";
}
