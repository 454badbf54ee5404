namespace Kv.Gateway;

/// <summary>A path that a protocol serves on the client port.</summary>
/// <param name="Pattern">An ASP.NET Core route template, such as <c>/v3/{**path}</c>.</param>
/// <param name="IsReplaceable">Whether an endpoint that the application maps at the same path takes precedence.</param>
internal readonly record struct ClientRoute(string Pattern, bool IsReplaceable = false);
